services:
  sql:
    image: mcr.microsoft.com/mssql/server:2022-latest
    environment:
      ACCEPT_EULA: "Y"
      MSSQL_SA_PASSWORD: "Pa$$w0rd!"
      CONNECTION: "Server=db,1433;User Id=sa;Password=${SA_PASSWORD:-a:b#c};Encrypt=False"
    ports:
      - 1433:1433
    volumes:
      - ./sql data:/var/opt/mssql
      - sqlbackup:/backup
volumes:
  sqlbackup:
    name: sql-backup
    labels:
      keep: "yes"
