services:
  web:
    build: .
    command: npm run dev
    depends_on: !override [db]
    volumes:
      - './src:/code'
      - './dev-config:/config'
    ports: [8883:80]
    environment:
      DEBUG: 'true'
      LOG: debug
    healthcheck: {interval: 2s}
    labels: [owner=me]
  db:
    command: '-d'
    ports: !override
      - 5432:5432
  cache: !reset null
