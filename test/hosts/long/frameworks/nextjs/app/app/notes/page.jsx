import { refresh } from 'next/cache'
import { Suspense } from 'react'
import { query } from '../../lib/database.js'
import { insertNote } from '../../lib/insert-note.js'
import { requireUser } from '../../lib/user.js'
import ShowChart from './show-chart.jsx'

async function save(form) {
  'use server'
  await requireUser()
  await insertNote(form.get('text'), Buffer.from(await form.get('file').arrayBuffer()))
  refresh()
}

async function Notes() {
  const user = await requireUser()
  const notes = await query('select id, text from notes order by id desc limit 10')
  return (
    <main>
      <p>{`Hello, ${user}`}</p>
      <ShowChart />
      <form action={save}>
        <input name="text" />
        <input name="file" type="file" />
        <button id="save">Save</button>
      </form>
      {notes.map(({ id, text }) => (
        <a key={id} href={`/files/${id}`}>
          {text}
        </a>
      ))}
    </main>
  )
}

export default function Page() {
  return (
    <Suspense>
      <Notes />
    </Suspense>
  )
}
