alter table notes add color text;
