import { query } from '../../../../lib/database.js'

export async function GET({ params }) {
  const [note] = await query('select file from notes where id = $1', params.id)
  return new Response(note.file)
}
