import { fail, redirect } from '@sveltejs/kit'
import { createSession } from '../../../lib/database.js'

export const actions = {
  async default({ request, cookies }) {
    const form = await request.formData()
    const session = await createSession(form.get('username'), form.get('password'))
    if (session === undefined) return fail(401)
    cookies.set('session', session, { path: '/' })
    redirect(303, '/notes')
  },
}
