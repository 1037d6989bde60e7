# The demo of `npm start` in a container. start.cjs has the options that it needs.
FROM node:24-bookworm-slim
WORKDIR /opt/shoal
COPY deploy/setup deploy/setup
COPY package.json package-lock.json ./
COPY manager/raft-ts/package.json manager/raft-ts/
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends socat $(bash deploy/setup/install.sh list)
RUN npm ci --ignore-scripts --no-audit --no-fund --loglevel=error && npm cache clean --force
COPY . .
RUN npm run setup
CMD ["bash", "deploy/demo/run.sh"]
