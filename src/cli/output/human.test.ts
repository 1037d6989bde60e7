import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareNatural } from './human.ts'
import { renderObjects } from './format.ts'
import { renderList } from './list.ts'

test('names sort with numbers in numeric order', () => {
  assert.deepEqual(['web.10', 'web.2', 'db.1'].sort(compareNatural), ['db.1', 'web.2', 'web.10'])
})

test('a list renders as a table, JSON lines, IDs or a template', () => {
  const listing = {
    columns: [
      ['ID', 'ID'],
      ['NAME', 'Name'],
    ] as const,
    rows: [
      { ID: 'a1', Name: 'web' },
      { ID: 'b2', Name: 'longer' },
    ],
  }
  assert.equal(renderList(listing, {}), 'ID        NAME\na1        web\nb2        longer')
  assert.equal(renderList(listing, { quiet: true }), 'a1\nb2')
  assert.equal(renderList(listing, { format: 'json' }), '{"ID":"a1","Name":"web"}\n{"ID":"b2","Name":"longer"}')
  assert.equal(renderList(listing, { format: '{{.Name}}={{ .ID }}' }), 'web=a1\nlonger=b2')
  assert.equal(
    renderList(listing, { format: '{{if eq .ID "a1"}}{{upper .Name}}{{else}}{{json .}}{{end}}' }),
    'WEB\n{"ID":"b2","Name":"longer"}',
  )
  assert.equal(
    renderList(listing, { format: 'table {{.Name | upper}}\\t{{.ID}}' }),
    'NAME      ID\nWEB       a1\nLONGER    b2',
  )
  assert.throws(() => renderList(listing, { format: '{{.Nope}}' }), {
    code: 'bad-format',
    message: /evaluate field Nope in type row; the fields are \.ID \.Name/,
  })
  assert.throws(() => renderList(listing, { format: 'bad{{' }), { code: 'bad-format', message: /unclosed action/ })
})

test('an inspected object renders as JSON or with a template', () => {
  const objects = [{ ID: 'a', Spec: { Labels: { tier: 'front' }, Replicas: 3 } }]
  assert.equal(renderObjects(objects, 'json'), JSON.stringify(objects))
  assert.deepEqual(JSON.parse(renderObjects(objects, undefined)), objects)
  assert.equal(
    renderObjects(objects, '{{.ID}} {{json .Spec.Labels}} {{if gt .Spec.Replicas 2}}many{{end}}{{.Spec.None}}'),
    'a {"tier":"front"} many<no value>',
  )
})
