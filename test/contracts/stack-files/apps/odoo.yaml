version: '3.1'
services:
  web:
    image: odoo:18.0
    depends_on:
      - mydb
    ports:
      - "8069:8069"
    environment:
    - HOST=mydb
    - USER=odoo
    - PASSWORD=myodoo
    volumes:
      - odoo-web-data:/var/lib/odoo
    configs:
      - source: odoo
        target: /etc/odoo/odoo.conf
        uid: "101"
        gid: "101"
        mode: 0o440
  mydb:
    image: postgres:15
    environment:
      - POSTGRES_DB=postgres
      - POSTGRES_PASSWORD=myodoo
      - POSTGRES_USER=odoo
      - PGDATA=/var/lib/postgresql/data/pgdata
    volumes: [ 'odoo-db-data:/var/lib/postgresql/data/pgdata' ]
volumes:
  odoo-web-data:
  odoo-db-data:
configs:
  odoo:
    file: ./files/odoo.conf
