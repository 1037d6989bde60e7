import { query } from './database.js'

export const insertNote = (text, file) => query('insert into notes (text, file) values ($1, $2)', text, file)
