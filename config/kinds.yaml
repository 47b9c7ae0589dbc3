# SPDX-License-Identifier: Apache-2.0
#
# Initial kind policies for a new cluster. Refer to this file in server.yaml:
#
#   cluster:
#     kinds-file: kinds.yaml
#
# A node validates it at every start, but only the first leader's file is applied, when the cluster
# forms. Keep it the same on all nodes. Afterwards, use `stele kind list` and `stele kind set`.
#
# Everything below is an example; uncomment what you need.

kinds:
  # Your own kind, with the keys deploys/<name>. A kind's name has up to 32 characters of a-z, 0-9
  # and -, starting with a letter.
  # deploys:
  #   # json: each body is one JSON value, stored as given. bytes: anything. Cannot change while the
  #   # kind has facts. Omit it for the built-in kinds: claim, config, desired, endpoint, failover,
  #   # member, pool and rollout.
  #   type: json
  #
  #   # The maximum body size, 0B to 256KiB. Default: 16KiB.
  #   max-body: 4KiB
  #
  #   # The maximum number of facts, at least 1. Default: 100000.
  #   max-facts: 2000
  #
  #   # The rate limit for writes, 1 to 1000000. Default: none.
  #   writes-per-second: 50
  #
  #   # The burst size. Requires writes-per-second, and defaults to it.
  #   write-burst: 200
  #
  #   # What happens to a fact when its lease ends. delete: it is deleted. mark-lost: a member's
  #   # health becomes LOST. retire: a claim becomes RETIRED and keeps its owner. idle: a claim
  #   # becomes IDLE. Default: mark-lost for member, idle for claim, otherwise delete.
  #   on-lease-loss: delete
  #
  #   # A JSON Schema of up to 64 KiB that each written body must satisfy: 2020-12, or 2019-09 or
  #   # draft 7 if $schema says so. References must stay within the schema, and patterns cannot use
  #   # lookaround or backreferences. Default: none.
  #   schema: |
  #     {
  #       "type": "object",
  #       "required": ["image"],
  #       "properties": {"image": {"type": "string"}},
  #       "additionalProperties": false
  #     }

  # Other limits for built-in kinds.
  # config:
  #   max-body: 256KiB
  #   max-facts: 10000
  #
  # claim:
  #   on-lease-loss: retire
