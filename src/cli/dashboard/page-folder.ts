import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getRawAsset, isSea } from 'node:sea'
import { findPageFolder, pageFileNames } from '../../dashboard/gate/page-files.ts'

/** The folder with the dashboard's static files. shoal.exe embeds them, and extracts them to a temporary folder. */
export function openPageFolder(): { readonly path: string } & Disposable {
  if (!isSea()) return { path: findPageFolder(process.argv[1] ?? ''), [Symbol.dispose]: () => undefined }
  const path = mkdtempSync(join(tmpdir(), 'shoal-page-'))
  for (const name of pageFileNames()) writeFileSync(join(path, name), Buffer.from(getRawAsset(name) as ArrayBuffer))
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, force: true }) }
}
