import pg from 'pg'

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true })

export const query = async (sql, ...values) => (await pool.query(sql, values)).rows

export async function createSession(name, password) {
  const sql = 'insert into sessions (name) select name from users where name = $1 and password = sha256($2) returning id'
  return (await query(sql, name, Buffer.from(password)))[0]?.id
}

export const userOf = async session => (await query('select name from sessions where id = $1', session))[0]?.name
