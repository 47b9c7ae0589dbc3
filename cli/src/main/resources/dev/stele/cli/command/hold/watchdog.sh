# SPDX-License-Identifier: Apache-2.0
# Runs a command in a process group of its own, and ends all that came of it when the lease that it runs under is over: at a
# deadline, or at once when whoever holds the lease is gone. Runs in a session of its own, so that what stops the holder
# does not stop this.
#
#   watchdog FIFO TERM_MS GRACE_MS COMMAND...
#
# The holder keeps FIFO open and writes lines to it, each starting with a space:
#   until MS   held until the boot clock (/proc/uptime) shows so many milliseconds
#   end [NAME] ask the command to end, with SIGTERM or this signal, and end it after GRACE_MS
#   pass NAME  send this signal to the command's own process
# Deadlines are moments and not durations: a line may lie in the pipe while everybody is stopped, and must not promise
# more when it is read than when it was written. The command gets SIGTERM at TERM_MS before the deadline, SIGKILL at it. The
# exit code is the command's. FIFO.overdue is there when the deadline, or its coming near, ended it; FIFO.pid holds the group's
# number (on a terminal: the command's pid, its job and its marker) as long as this has not seen to its end.
#
# Programs leave the group (timeout, a shell with job control) and change the user (sudo). So who is to be ended is found by
# session and parent, and another user's processes are ended by 'sudo -n kill'. Where that is not allowed, sudo still passes
# SIGTERM on. A command that ends by itself may leave daemons: then only what is still in its group is ended.
#
# If this starts with a controlling terminal, the command stays in the caller's job instead, as under flock: only that process
# group may read the terminal. This script then moves to its own session, and finds the command's processes by parent and by
# markers that they inherit. A witness stays in the job, and reports the job's signals and the command's exit code.
set -u
((BASH_VERSINFO[0] * 100 + BASH_VERSINFO[1] >= 401)) || {
  echo "stele: running a command under a lease requires bash 4.1 or newer, but $BASH is $BASH_VERSION" >&2
  exit 125
}
# bash 4.1: begin. Older versions cannot wait for a fraction of a second.
fifo=$1 term_ms=$2 grace_ms=$3
shift 3
signals=(HUP INT QUIT TERM USR1 USR2 ALRM WINCH)
witness='' session='' exited='' whom=group
printf -v marker %07d $$
# Handled, not ignored: what is ignored would be ignored by the command too.
trap : "${signals[@]}"

now() {
  local up rest
  read -r up rest </proc/uptime
  now=$((10#${up/./} * 10))
}
# A cleaner of /tmp may have removed the directory.
note_overdue() {
  [[ -d ${fifo%/*} ]] || mkdir -m 700 "${fifo%/*}"
  : >"$fifo.overdue"
}
clean_up() {
  rm -f "$fifo" "$fifo.pid" "$fifo.overdue"
  rmdir "$(dirname "$fifo")"
}
signal_group() {
  local pid
  if [[ -z $witness ]]; then
    kill -s "$1" -- "-$child"
  else
    for pid in "${!reach[@]}"; do
      [[ ${reach[$pid]} != group ]] || kill -s "$1" "$pid"
    done
  fi
}
signal_others() { sudo -n kill -s "$@" </dev/null >/dev/null 2>&1; }

# A zombie without other threads has ended. It may stay one: bash can miss a SIGCHLD, and a stopped parent reaps nothing.
alive() {
  local line
  read -r line <"/proc/$child/stat" || { kill -0 "$child"; return; }
  # shellcheck disable=SC2086
  set -- ${line##*) }
  [[ $1 != Z || ${18} != 1 ]]
}

# Whether other users' processes can be killed. Asked once: each refusal is in somebody's log or mail.
can_kill_others() {
  [[ -n $power ]] || { signal_others 0 "$$" && power=all || power=own; }
  [[ $power == all ]]
}
warn_of_others() {
  can_kill_others ||
    echo "stele: part of the command runs as another user, so it can be asked to stop if the lease is lost, but" \
      "not killed. Use 'sudo stele …' instead, or allow this user to run 'sudo -n kill'." >&"$errors"
}

# 'env -i' and a new process title remove a variable, so the limit on file locks, which Linux ignores, is a marker too. It is 9,
# the pid of the outermost watchdog and that of the innermost.
set_markers() {
  local outer
  outer=$(ulimit -S -x)
  [[ $outer == 9?????????????? ]] || outer=9$marker
  ulimit -S -x "${outer:0:8}$marker"
  export "STELE_HOLD_$$=1"
}
has_marker() {
  local variable limits=''
  read -r -d '' limits <"/proc/$1/limits"
  [[ ! $limits =~ file\ locks\ +9(${marker}[0-9]{7}|[0-9]{7}$marker)\  ]] || return 0
  while IFS= read -r -d '' variable; do
    [[ $variable != "STELE_HOLD_$$=1" ]] || return 0
  done <"/proc/$1/environ"
  return 1
}

# Finds all that came of the command, and what reaches each: the 'group', a signal of its 'own', or 'sudo' only.
declare -A parent group born passes_on known reach
look() {
  local file line pid more=1
  parent=() group=() born=() passes_on=() reach=()
  for file in /proc/[0-9]*/stat; do
    read -r line <"$file" || continue
    pid=${line%% *}
    [[ $line != *'(sudo) '* ]] || passes_on[$pid]=1
    # Behind the name, which may hold anything: state, parent, group, session; the 20th is the start.
    # shellcheck disable=SC2086
    set -- ${line##*) }
    [[ $1 != [ZX] && $pid != "$$" ]] || continue
    parent[$pid]=$2 group[$pid]=$3 born[$pid]=${20}
    if [[ $4 == "$$" ]]; then
      # What this starts for itself is in its session too.
      [[ $2 == "$$" && $pid != "$child" ]] || reach[$pid]=own
    elif [[ ${known[$pid]:-} == "${20}" ]]; then
      # Its parent has died since.
      reach[$pid]=own
    elif [[ $4 == "$session" ]] && { [[ $2 == "$runner" ]] || has_marker "$pid"; }; then
      reach[$pid]=own
    fi
  done
  while ((more)); do
    more=0
    for pid in "${!parent[@]}"; do
      if [[ -z ${reach[$pid]:-} && -n ${reach[${parent[$pid]}]:-} ]]; then
        reach[$pid]=own more=1
      fi
    done
  done
  for pid in "${!reach[@]}"; do
    known[$pid]=${born[$pid]}
    if ! kill -0 "$pid"; then
      # Gone, or another user's.
      [[ -e /proc/$pid ]] && reach[$pid]=sudo || unset "reach[$pid]"
    elif [[ ${group[$pid]} == "$job" ]]; then
      reach[$pid]=group
    fi
  done
}

# Asks all of it to end: the group, and whoever is outermost beyond it, who tells its children.
# With a second argument, the group has the signal already.
ask() {
  local pid above others=() signal=${1:-TERM}
  whom=all
  look
  for pid in "${!reach[@]}"; do
    above=${parent[$pid]}
    [[ ${reach[$above]:-group} == group && -z ${passes_on[$above]:-} ]] || continue
    case ${reach[$pid]} in
      own) kill -s "$signal" "$pid" && kill -s CONT "$pid" ;;
      sudo) others+=("$pid") ;;
    esac
  done
  [[ -n ${2:-} ]] || signal_group "$signal"
  signal_group CONT
  ((${#others[@]} == 0)) || ! can_kill_others || signal_others "$signal" "${others[@]}"
}

# Stops $whom, and looks until all are found. Who is stopped starts nothing, and stays the parent of its children.
freeze() {
  local tries pid own others
  local -A stopped=()
  signal_group STOP
  look
  [[ $whom == all || -n $witness ]] || return
  for ((tries = 0; tries < 20; tries++)); do
    own=() others=()
    for pid in "${!reach[@]}"; do
      [[ -z ${stopped[$pid]:-} && ($whom == all || ${group[$pid]} == "$job") ]] || continue
      stopped[$pid]=1
      case ${reach[$pid]} in
        own | group) own+=("$pid") ;;
        sudo) ! can_kill_others || others+=("$pid") ;;
      esac
    done
    ((${#own[@]} + ${#others[@]})) || return
    ((${#own[@]} == 0)) || kill -s STOP "${own[@]}"
    ((${#others[@]} == 0)) || signal_others STOP "${others[@]}"
    look
  done
}

# Ends for good what is left of $whom: 'all' that came of the command, or its 'group'.
finish() {
  local tries pid others
  freeze
  for ((tries = 0; tries < 20; tries++)); do
    ((tries == 0)) || look
    others=()
    for pid in "${!reach[@]}"; do
      if [[ $whom != all && ${group[$pid]} != "$job" ]]; then
        unset "reach[$pid]"
      elif [[ ${reach[$pid]} == sudo ]]; then
        others+=("$pid")
      fi
    done
    ((${#reach[@]})) || return
    for pid in "${!reach[@]}"; do
      if ((${#others[@]})) && [[ -n ${passes_on[$pid]:-} ]] && ! can_kill_others; then
        ((tries > 0)) || kill -s TERM "$pid"
        kill -s CONT "$pid"
      else
        kill -s KILL "$pid"
      fi
    done
    ((${#others[@]} == 0)) || ! can_kill_others || signal_others KILL "${others[@]}"
    sleep 0.02
  done
  echo "stele: cannot kill all of the command's processes; these keep running without the lease: pid ${!reach[*]}" >&"$errors"
}

# Writes to $reports the command's pid and exit code. In the foreground, because an interrupted 'wait' can lose that code.
run_in_job() {
  trap - INT QUIT
  trap : "${signals[@]}" TSTP TTIN TTOU
  echo "runner $BASHPID" >&"$reports"
  (
    [[ ${LISTEN_PID:-} != command ]] || LISTEN_PID=$BASHPID
    set_markers
    echo "pid $BASHPID" >&"$reports"
    exec 2>&"$errors" {errors}>&- {reports}>&-
    [[ -e $1 ]] || type -P -- "$1" >/dev/null || { echo "stele: $1: command not found" >&2 && exit 127; }
    exec -- "$@"
  )
  echo "exit $?" >&"$reports"
}

# Starts the command in the caller's job, and writes each signal that the job gets to $reports.
be_witness() {
  local name
  for name in "${signals[@]}"; do
    # shellcheck disable=SC2064 # the name is final
    trap "echo $name >&$reports" "$name"
  done
  run_in_job "$@" <&0 &
  trap '' TSTP TTIN TTOU
  while [[ -e /proc/$! ]]; do wait; done
}

declare -A unanswered got_at
read_report() {
  local word value
  read -r word value <&"$reports" || return
  case $word in
    runner) runner=$value ;;
    pid) child=$value ;;
    exit) exited=$value ;;
    *) unanswered[$word]=1 ;;
  esac
}
read_reports() { while read -t 0 <&"$reports" && read_report; do :; done; }

# Whether the holder got this signal together with its whole job, as from Ctrl-C. The command must not get it twice.
job_got() {
  local line
  [[ -n $witness ]] || return
  # A signal wakes the witness, which sleeps again only when it has reported it.
  while now && ((now < deadline - lead - 50)) && read -r line <"/proc/$witness/stat" && [[ ${line##*) } == [RD]* ]]; do
    sleep 0.01
  done
  read_reports
  [[ -z ${unanswered[$1]:-} ]] || unanswered[$1]='' got_at[$1]=$now
  # Signals in quick succession may merge for the witness, but not for the holder.
  ((now < ${got_at[$1]:-0} + 1000))
}

if [[ $0 == stele-watchdog ]]; then
  lines=$1 errors=$2 reports=$3 deadline=$4 power=$5 witness=$6 job=$7 session=$8 child=''
  while [[ -z $child ]]; do read_report || exit 125; done
else
  # For writing too at first: no open waits for the other side then. Later only the holder writes, and its death is the end.
  # The shell picks free descriptors: all others are the command's.
  exec {both}<>"$fifo"
  exec {lines}<"$fifo"
  exec {both}>&-
  read -r word deadline <&"$lines" || exit 125
  [[ $word == until ]] || exit 125

  power=''
  ((EUID)) || power=all
  exec {errors}>&2
  case ${1##*/} in
    sudo | doas | su | pkexec) warn_of_others ;;
  esac
  read -r line </proc/$$/stat
  read -r _ _ job own_session terminal _ <<<"${line##*) }"
  if ((terminal)); then
    exec {input}<&0 {output}>&1
    exec {reports}< <(
      exec {reports}>&1 <&"$input" >&"$output" {input}<&- {output}>&- {lines}<&- 2>/dev/null
      be_witness "$@"
    )
    trap '' "${signals[@]}" TSTP TTIN TTOU
    exec setsid bash -c "$BASH_EXECUTION_STRING" stele-watchdog "$fifo" "$term_ms" "$grace_ms" \
      "$lines" "$errors" "$reports" "$deadline" "$power" "$!" "$job" "$own_session"
  fi
  set -m
  if [[ ${LISTEN_PID:-} == command ]]; then
    LISTEN_PID=$BASHPID "$@" {errors}>&- {lines}<&- &
  else
    "$@" {errors}>&- {lines}<&- &
  fi
  child=$! job=$!
  set +m
fi
# The shell's own words about what it kills are for nobody.
exec 2>/dev/null
echo "$child${witness:+ $job $marker}" >"$fifo.pid"
now
told=0 end_at=0 lead=0 look_at=$((now + 1000))
while alive; do
  now
  [[ -z $witness ]] || read_reports
  if ((look_at > 0 && now >= look_at)); then
    look_at=0
    look
    if [[ " ${reach[*]} " == *' sudo '* ]]; then
      # That takes longer, so it has to begin earlier.
      lead=200
      [[ -n $power ]] || warn_of_others
    fi
  fi
  if ((now >= deadline - lead)); then
    note_overdue
    whom=all
    break
  fi
  ((end_at == 0 || now < end_at)) || break
  if ((!told && now >= deadline - term_ms)); then
    note_overdue
    ask
    told=1
  fi
  # The deadline again, or a look whether the command has ended.
  left=$((deadline - lead - now))
  printf -v seconds '0.%03d' $((left < 1 ? 1 : left < 50 ? left : 50))
  # A read that times out may drop what it has read, so it gets only the space that each line starts with.
  read -t 0 <&"$lines" || read -r -t "$seconds" -N 1 _ <&"$lines"
  read -t 0 <&"$lines" || continue
  if read -r word value <&"$lines"; then
    case $word in
      until) ((value <= deadline)) || deadline=$value ;;
      pass) job_got "$value" || kill -s "$value" "$child" || ! can_kill_others || signal_others "$value" "$child" ;;
      end)
        if job_got "${value:-TERM}"; then
          # Ctrl-C may only cancel what an interactive command is doing.
          [[ $value != INT ]] || continue
          ask "$value" outside
        else
          ask "$value"
        fi
        now
        end_at=$((now + grace_ms))
        told=1
        ;;
    esac
  else
    # Nobody writes any more: the holder is dead, and cleans nothing up.
    whom=all
    finish
    clean_up
    break
  fi
done
finish
code=137
if [[ -n ${reach[$child]:-} ]]; then
  :
elif [[ -z $witness ]]; then
  wait "$child"
  code=$?
else
  kill -s CONT "$runner" "$witness"
  while [[ -z $exited ]] && read_report; do :; done
  code=${exited:-137}
  # A signal to the whole job ends the command before the holder can ask for that. It did not end by itself.
  if [[ $whom != all ]] && { [[ -z $exited ]] || job_got TERM || job_got INT; }; then
    whom=all
    finish
    [[ -n $exited ]] || sleep 0.5
    while read -t 0 <&"$lines"; do
      read -r _ <&"$lines" || { clean_up; break; }
    done
  fi
fi
[[ ! -e $fifo.pid ]] || : >"$fifo.pid"
exit "$code"
# bash 4.1: end
