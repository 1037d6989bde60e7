services:
  app: &app
    image: app:${TAG:-dev}
    init: true
    read_only: true
    tmpfs:
      - /tmp
      - /run:size=10m,mode=1777
    cap_drop: [ALL]
    security_opt:
      - no-new-privileges:true
    environment:
      NODE_ENV: production
    healthcheck:
      test: curl -f http://localhost || exit 1
  migrate:
    <<: *app
    command: ["node", "migrate.js"]
    profiles: [tools]
    restart: "no"
  debug:
    <<: *app
    profiles: ["debug", tools]
    healthcheck:
      disable: true
