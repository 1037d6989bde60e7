import { query } from '../../../lib/database.js'
import { insertNote } from '../../../lib/insert-note.js'

export async function load({ locals }) {
  return { user: locals.user, notes: await query('select id, text from notes order by id desc limit 10') }
}

export const actions = {
  async default({ request }) {
    const form = await request.formData()
    await insertNote(form.get('text'), Buffer.from(await form.get('file').arrayBuffer()))
  },
}
