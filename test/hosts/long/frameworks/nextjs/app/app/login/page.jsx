import { cookies } from 'next/headers'
import { redirect } from 'next/navigation'
import { createSession } from '../../lib/database.js'

async function logIn(form) {
  'use server'
  const session = await createSession(form.get('username'), form.get('password'))
  if (session === undefined) redirect('/login')
  ;(await cookies()).set('session', session, { httpOnly: true, secure: true })
  redirect('/notes')
}

export default function Login() {
  return (
    <form action={logIn}>
      <input name="username" />
      <input name="password" type="password" />
      <button>Log in</button>
    </form>
  )
}
