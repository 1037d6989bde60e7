import { cookies } from 'next/headers'
import { redirect } from 'next/navigation'
import { connection } from 'next/server'
import { userOf } from './database.js'

export async function requireUser() {
  await connection()
  return (await userOf((await cookies()).get('session')?.value)) ?? redirect('/login')
}
