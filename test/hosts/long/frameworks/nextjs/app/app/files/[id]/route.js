import { query } from '../../../lib/database.js'
import { requireUser } from '../../../lib/user.js'

export async function GET(_request, { params }) {
  await requireUser()
  const [note] = await query('select file from notes where id = $1', (await params).id)
  return new Response(note.file)
}
