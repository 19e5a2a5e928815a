FROM node:24-slim AS page
WORKDIR /app
COPY package*.json synod.tgz ./
RUN npm install
COPY . .
RUN npm run build

FROM node:24-slim
WORKDIR /app
COPY package*.json synod.tgz ./
RUN npm install --omit=dev && npm cache clean --force
COPY --chown=node:node . .
COPY --from=page /app/dist dist
RUN install -d -o node -g node data
# Provides the `synod` command.
ENV NODE_ENV=production HOST=0.0.0.0 PATH=$PATH:/app/node_modules/.bin
USER 1000:1000
CMD ["node", "server.ts"]
