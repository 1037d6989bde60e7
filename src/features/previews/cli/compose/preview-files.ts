import { basename, join, resolve } from 'node:path'
import { projectFolder, type LoadOptions } from '../../../../compose/load/load-stack.ts'
import { previewEnvFile } from '../../../../compose/load/preview-env.ts'
import { TextFiles } from '../../../../compose/load/text-files.ts'

const FILE_NAMES = ['compose', 'docker-compose'].flatMap(name => [`${name}.preview.yaml`, `${name}.preview.yml`])

export interface PreviewFiles {
  readonly options: LoadOptions & { readonly previewFile: string }
  readonly notes: readonly string[]
}

/** Adds the file for previews as the last one, if there is any, and puts `.env.preview` in the place of `.env`. */
export function previewFiles(options: LoadOptions): PreviewFiles {
  const folder = projectFolder(options)
  const files = new TextFiles(options.folder, new Uint8Array())
  const given = options.files.find(file => FILE_NAMES.includes(basename(file)))
  const found = given ?? FILE_NAMES.map(name => join(folder, name)).find(path => files.exists(path))
  const previewFile = files.shown(found ?? join(folder, FILE_NAMES[0] ?? ''))
  const dotEnv = resolve(folder, '.env')
  const own = [previewEnvFile(dotEnv)].filter(path => files.exists(path))
  const isLeftOut = options.envFiles === undefined && own.length === 0 && files.exists(dotEnv)
  return {
    options: {
      ...options,
      files: found === undefined || given !== undefined ? options.files : [...options.files, found],
      envFiles: options.envFiles ?? own,
      previewFile,
    },
    notes: [
      ...(found === undefined ? [] : [`Preview: with ${previewFile}`]),
      ...(isLeftOut ? ["Preview: .env has production's values and is not read; .env.preview would be"] : []),
    ],
  }
}
