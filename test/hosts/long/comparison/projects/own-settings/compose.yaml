# An entrypoint that changes the owner of its settings, and writes more of them.
x-life:
  steps: [file, unchanged]
services:
  web:
    image: example/photos
    restart: unless-stopped
    tmpfs: [/run]
    volumes:
      - ./settings.ini:/var/www/settings.ini
      - ./conf:/etc/app/conf.d
      - ./storage:/var/www/storage
    x-stand-in: { habits: [writes-configuration] }
