import { redirect } from '@sveltejs/kit'
import { userOf } from '../lib/database.js'

export async function handle({ event, resolve }) {
  event.locals.user = await userOf(event.cookies.get('session'))
  if (event.locals.user === undefined && /^\/(notes|files)/.test(event.url.pathname)) redirect(303, '/login')
  return resolve(event)
}
