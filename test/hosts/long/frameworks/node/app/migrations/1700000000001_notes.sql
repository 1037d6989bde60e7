create table users (name text primary key, password bytea not null);
create table sessions (id uuid primary key default gen_random_uuid(), name text not null references users);
create table notes (id serial primary key, text text not null, file bytea not null);
insert into users values ('ada', sha256('sesame'));
