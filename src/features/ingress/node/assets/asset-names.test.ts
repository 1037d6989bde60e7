import assert from 'node:assert/strict'
import { test } from 'node:test'
import { guessWebRoots, hashedNames, urlOf } from './asset-names.ts'

test('the names that bundlers make count as hashed', () => {
  const names = [
    ...['index-B3kd9Xq1.js', 'index-Dq8_r-5T.css', 'B3kd9Xq1.js', 'chunk-KXQZ4MRT.js', 'main.3f2a9c1e.chunk.js'],
    ...['base.64976e0f7339.css', 'application-8b441ae0.css', 'logo.123456789012.svg', 'Inter-CwUf8xQ2.woff2'],
  ]
  for (const name of names) assert.deepEqual(hashedNames('/app/dist', [name]), [name])
})

test('the names that people give do not', () => {
  const names = [
    ...['app.js', 'settings.js', 'html5shiv.js', 'bootstrap4.js', 'jquery.dataTables.min.js', 'myWidget.js'],
    ...['report-20240101.json', 'site-settings.css', 'user-profile.js', 'date-fns.js', 'icon-16x16.png'],
    ...[
      'passport-AB123456.jpg',
      'prices-2024Q3v2.json',
      'IMG_20240612123456.jpg',
      '3f2a9c1e-7b1d-4c55-9a0e-5d2f8c7b6a10.png',
    ],
    ...['index-B3kd9Xq1.js.map', 'offer-B3kd9Xq1.html', 'contract-3f2a9c1e.pdf'],
  ]
  assert.deepEqual(hashedNames('/app/public', names), [])
})

test('a hash that reads as a word counts beside others, and in a folder that holds one build', () => {
  const names = ['index-B3kd9Xq1.js', 'page-qwertyui.js', 'logo-CwUf8xQ2.png', 'settings.js', 'shot-20240612.png']
  assert.deepEqual(hashedNames('/app/dist/assets', names), names.slice(0, 3))
  assert.deepEqual(hashedNames('/app/.next/static/x', ['_buildManifest.js']), ['_buildManifest.js'])
})

test("a folder's usual URL is among the first guesses", () => {
  const rows = [
    ['/app/.next/static/chunks', '/', '/_next/static/chunks'],
    ['/app/.next/static/chunks', '/docs', '/docs/_next/static/chunks'],
    ['/app/build/client/_app/immutable/nodes', '/', '/_app/immutable/nodes'],
    ['/app/.output/public/_nuxt', '/', '/_nuxt'],
    ['/var/www/html/public/build/assets', '/', '/build/assets'],
    ['/rails/public/assets', '/', '/assets'],
    ['/app/staticfiles/admin/js', '/', '/static/admin/js'],
    ['/usr/share/nginx/html/static/js', '/', '/static/js'],
    ['/srv/assets', '/', '/assets'],
    ['/app/dist/shop/browser', '/', ''],
  ] as const
  for (const [folder, basePath, url] of rows)
    assert.equal(guessWebRoots(folder, basePath).map(root => urlOf(folder, root))[0], url, folder)
})
