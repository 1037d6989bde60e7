FROM maven:3.9-eclipse-temurin-21 AS deps
WORKDIR /build
COPY --chmod=0755 mvnw mvnw
COPY pom.xml .
RUN --mount=type=cache,target=/root/.m2 ./mvnw dependency:go-offline -DskipTests

FROM deps AS package
COPY ./src src/
RUN --mount=type=cache,target=/root/.m2 \
    ./mvnw package -DskipTests && \
    mv target/app-1.0.jar target/app.jar

FROM eclipse-temurin:21-jre AS final
ARG UID=10001
RUN adduser -D -u "${UID}" appuser
USER appuser
COPY --from=package build/target/app.jar app.jar
EXPOSE 8080
ENTRYPOINT [ "java", "-jar", "app.jar" ]
