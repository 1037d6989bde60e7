FROM node:22-alpine
WORKDIR /app
COPY package.json .
RUN --mount=type=secret,id=npmrc,target=/root/.npmrc,required=true npm ci && test -s /root/.npmrc
RUN --mount=type=secret,id=token --mount=type=tmpfs,target=/scratch \
    test "$(cat /run/secrets/token)" = value && cp /run/secrets/token /scratch/ && ls /scratch > /seen
RUN --network=none true
CMD ["node"]
