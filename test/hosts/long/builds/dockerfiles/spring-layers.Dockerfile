FROM eclipse-temurin:21-jre AS builder
WORKDIR /builder
ARG JAR_FILE=pom*.xml
COPY ${JAR_FILE} application.jar
RUN mkdir -p extracted/dependencies extracted/application && cp application.jar extracted/application/

FROM eclipse-temurin:21-jre
WORKDIR /application
COPY --from=builder /builder/extracted/dependencies/ ./
COPY --from=builder /builder/extracted/application/ ./
ENTRYPOINT ["java", "-jar", "application.jar"]
