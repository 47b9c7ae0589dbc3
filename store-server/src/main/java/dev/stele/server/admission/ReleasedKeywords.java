// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import com.ethlo.time.ITU;
import com.ethlo.time.LeapSecondException;
import com.networknt.schema.ExecutionContext;
import com.networknt.schema.Schema;
import com.networknt.schema.SchemaContext;
import com.networknt.schema.SchemaException;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.dialect.Dialect;
import com.networknt.schema.format.Format;
import com.networknt.schema.keyword.AnnotationKeyword;
import com.networknt.schema.keyword.BaseKeywordValidator;
import com.networknt.schema.keyword.ConstValidator;
import com.networknt.schema.keyword.EnumValidator;
import com.networknt.schema.keyword.Keyword;
import com.networknt.schema.keyword.KeywordType;
import com.networknt.schema.keyword.KeywordValidator;
import com.networknt.schema.keyword.MultipleOfValidator;
import com.networknt.schema.path.NodePath;
import java.math.BigDecimal;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/**
 * The keywords whose verdicts the validator library has changed. A stored schema must accept the
 * same bodies after an upgrade, so these keep the verdicts of release 1.2.0.
 */
final class ReleasedKeywords {
  private ReleasedKeywords() {}

  static Dialect in(Dialect standard) {
    Dialect.Builder dialect =
        Dialect.builder(standard)
            .keyword(new Replaced("const", Const::new))
            .keyword(new Replaced("enum", OneOfValues::new))
            .keyword(new Replaced("multipleOf", MultipleOf::new))
            .keyword(new Replaced("uniqueItems", UniqueItems::new))
            .format(new DateTime());
    // "contains" obeys these if the dialect has them, which draft 7 does not.
    for (String bound : List.of("minContains", "maxContains")) {
      if (!standard.getKeywords().containsKey(bound)) {
        dialect.keyword(new AnnotationKeyword(bound));
      }
    }
    return dialect.build();
  }

  private interface Factory {
    KeywordValidator create(
        SchemaLocation at, JsonNode value, Schema parent, SchemaContext context);
  }

  private record Replaced(String name, Factory factory) implements Keyword {
    @Override
    public String getValue() {
      return name;
    }

    @Override
    public KeywordValidator newValidator(
        SchemaLocation at, JsonNode value, Schema parent, SchemaContext context) {
      return factory.create(at, value, parent, context);
    }
  }

  /** Inside an array or an object, 1 differs from 1.0. */
  private static final class Const extends ConstValidator {
    Const(SchemaLocation at, JsonNode value, Schema parent, SchemaContext context) {
      super(at, value, parent, context);
    }

    @Override
    public void validate(ExecutionContext run, JsonNode node, JsonNode root, NodePath at) {
      boolean differs = node.isContainer() && !schemaNode.equals(node);
      super.validate(run, differs ? MissingNode.getInstance() : node, root, at);
    }
  }

  /** Inside an object, 1 differs from 1.0. */
  private static final class OneOfValues extends EnumValidator {
    private final Set<JsonNode> objects;

    OneOfValues(SchemaLocation at, JsonNode value, Schema parent, SchemaContext context) {
      super(at, value, parent, context);
      objects = value.valueStream().filter(JsonNode::isObject).collect(Collectors.toSet());
    }

    @Override
    public void validate(ExecutionContext run, JsonNode node, JsonNode root, NodePath at) {
      boolean differs = node.isObject() && !objects.contains(node);
      super.validate(run, differs ? MissingNode.getInstance() : node, root, at);
    }
  }

  /** Rounds both numbers to doubles. */
  private static final class MultipleOf extends MultipleOfValidator {
    MultipleOf(SchemaLocation at, JsonNode value, Schema parent, SchemaContext context) {
      super(at, value, parent, context);
    }

    @Override
    protected @Nullable BigDecimal getDivisor(JsonNode divisor) {
      return getDividend(divisor);
    }

    @Override
    protected @Nullable BigDecimal getDividend(JsonNode node) {
      if (!node.isNumber()) {
        return null;
      }
      double rounded = node.numberValue().doubleValue();
      if (Double.isInfinite(rounded)) {
        throw new SchemaException("multipleOf needs numbers between -1.79e308 and 1.79e308");
      }
      return BigDecimal.valueOf(rounded).stripTrailingZeros();
    }
  }

  /** 1 differs from 1.0, and the values of an object count as items. */
  private static final class UniqueItems extends BaseKeywordValidator {
    UniqueItems(SchemaLocation at, JsonNode value, Schema parent, SchemaContext context) {
      super(KeywordType.UNIQUE_ITEMS, value, at, parent, context);
    }

    @Override
    public void validate(ExecutionContext run, JsonNode node, JsonNode root, NodePath at) {
      if (schemaNode.booleanValue(false) && new HashSet<>(node.values()).size() < node.size()) {
        run.addError(
            error()
                .instanceNode(node)
                .instanceLocation(at)
                .evaluationPath(run.getEvaluationPath())
                .locale(run.getExecutionConfig().getLocale())
                .build());
      }
    }
  }

  /** Also accepts a space between the date and the time. */
  private static final class DateTime implements Format {
    @Override
    public String getName() {
      return "date-time";
    }

    @Override
    public String getMessageKey() {
      return "format.date-time";
    }

    @Override
    public boolean matches(ExecutionContext run, String value) {
      try {
        var unused = ITU.parseDateTime(value);
        return true;
      } catch (LeapSecondException leap) {
        return leap.isVerifiedValidLeapYearMonth();
      } catch (RuntimeException malformed) {
        return false;
      }
    }
  }
}
