import { query } from './database.js'

export const insertNote = (text, file) =>
  query(`insert into notes (text, file, color) values ($1, $2, 'red')`, text, file)
