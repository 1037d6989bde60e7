services:
  vaultwarden:
    image: vaultwarden/server:1.32.5
    environment:
      DOMAIN: "https://vault.example.com"
      SIGNUPS_ALLOWED: "false"
      ADMIN_TOKEN: $$argon2id$$v=19$$m=65540,t=3,p=4$$c2FsdA$$aGFzaA
      ROCKET_PORT: 8000
    volumes: [ ./vw-data/:/data/ ]
    ports: [ 127.0.0.1:8000:8000 ]
    user: 1000:1000
    cap_drop: [ALL]
    read_only: true
