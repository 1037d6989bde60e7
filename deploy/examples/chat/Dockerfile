FROM node:22-slim
WORKDIR /app
COPY package.json .
RUN npm install --omit=dev && mkdir /data && chown node /data
COPY server.js index.html ./
USER node
EXPOSE 3000
CMD ["node", "server.js"]
