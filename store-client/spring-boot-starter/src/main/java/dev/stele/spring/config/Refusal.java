// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import static java.util.stream.Collectors.joining;

import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.context.config.InvalidConfigDataPropertyException;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.context.properties.bind.validation.BindValidationException;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.validation.FieldError;
import org.springframework.validation.ObjectError;
import org.xml.sax.SAXParseException;
import org.yaml.snakeyaml.error.MarkedYAMLException;

/** Says where and why a document is invalid. Exceptions' messages quote values, such as secrets. */
final class Refusal {
  private Refusal() {}

  /** For a failure to read a document. */
  static String ofSyntax(Exception failure) {
    if (failure instanceof MarkedYAMLException yaml && yaml.getProblemMark() != null) {
      String kind = yaml.getClass().getSimpleName();
      return "invalid YAML in line "
          + (yaml.getProblemMark().getLine() + 1)
          + ": "
          + switch (kind) {
            case "DuplicateKeyException" -> "duplicate key";
            case "ComposerException", "ConstructorException" -> "unknown alias or tag";
            default -> "syntax error";
          }
          + (yaml.getContext() == null || yaml.getContextMark() == null
              ? ""
              : " " + yaml.getContext() + " from line " + (yaml.getContextMark().getLine() + 1));
    }
    if (failure.getCause() instanceof SAXParseException xml) {
      return "invalid XML in line " + xml.getLineNumber();
    }
    // These are the starter's own checks, and Spring's of property names and profiles.
    return failure.getClass() == IllegalArgumentException.class
            || failure instanceof InvalidConfigDataPropertyException
        ? String.valueOf(failure.getMessage())
        : reason(failure);
  }

  /** For a failure to apply a document. */
  static String reason(Throwable failure) {
    String bean = "";
    String property = "";
    for (Throwable e = failure; e != null; e = e.getCause()) {
      if (e instanceof BindValidationException invalid) {
        return invalid.getValidationErrors().getAllErrors().stream()
            .map(Refusal::violation)
            .collect(joining(", ", "Could not bind ", ""));
      } else if (e instanceof UnboundConfigurationPropertiesException unknown) {
        return unknown.getUnboundProperties().stream()
            .map(it -> it.getName().toString())
            .collect(joining(", ", "Could not bind ", ": unknown property"));
      } else if (e instanceof BindException bind) {
        property = "Could not bind " + bind.getName() + " to " + bind.getTarget().getType() + ": ";
      } else if (e instanceof BeanCreationException creation) {
        bean = "bean " + creation.getBeanName() + ": ";
      }
    }
    Throwable root = NestedExceptionUtils.getMostSpecificCause(failure);
    StackTraceElement[] trace = root.getStackTrace();
    return bean
        + property
        + root.getClass().getSimpleName()
        + (property.isEmpty() && trace.length > 0 ? " at " + trace[0] : "");
  }

  private static String violation(ObjectError error) {
    String field = error instanceof FieldError it ? "." + it.getField() : "";
    return error.getObjectName() + field + ": violates " + error.getCode();
  }
}
