ARG RUBY_VERSION=3.4
FROM ruby:$RUBY_VERSION AS base
WORKDIR /rails
ENV RAILS_ENV="production" \
    BUNDLE_DEPLOYMENT="1" \
    BUNDLE_PATH="/usr/local/bundle"

FROM base AS build
RUN apt-get update -qq && apt-get install --no-install-recommends -y build-essential && \
    rm -rf /var/lib/apt/lists /var/cache/apt/archives
COPY Gemfile Gemfile.lock ./
RUN bundle install && rm -rf ~/.bundle/
COPY . .

FROM base
COPY --from=build "${BUNDLE_PATH}" "${BUNDLE_PATH}"
COPY --from=build /rails /rails
RUN addgroup --system --gid 1000 rails && \
    adduser --system --uid 1000 --ingroup rails rails && \
    mkdir -p log tmp && chown -R rails:rails log tmp
USER 1000:1000
ENTRYPOINT ["/rails/docker-entrypoint.sh"]
EXPOSE 80
CMD ["./bin/thrust", "./bin/rails", "server"]
