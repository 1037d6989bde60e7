import { existsSync, statSync } from 'node:fs'
import { basename, join, posix } from 'node:path'
import type { MountModel, ServiceModel } from '../model-service.ts'
import { isBuiltFrom, isDataFile, type Purpose } from './mount-purpose.ts'
import { slug } from './names.ts'

const OVERRIDE_FILE = /\.override(\.ya?ml)$/
const PRODUCTION_NAMES = ['prod', 'production', 'deploy']

/** A mount, with the service and the stack file that declare it. */
export interface MountUse {
  readonly mount: MountModel
  readonly service: ServiceModel
  /** The stack file, as messages name it. */
  readonly file: string
  /** The folder of the first file. */
  readonly folder: string
}

/** Advice for the error message: what the user should put in place of a writable relative mount. */
export function remedyFor(purpose: Purpose, { mount, service, file, folder }: MountUse): string {
  const readOnly = `"${mount.relative?.path}:${mount.target}:ro"`
  const without = (main: string): string => `\`shoal up -f ${main}\``
  if (OVERRIDE_FILE.test(file)) {
    const main = without(withProduction(file, folder))
    if (purpose === 'source') return `It looks like source code for development: ${main} leaves this file out`
    const otherwise = remedyFor(purpose, { mount, service, file: '', folder })
    return `If this file is for development, ${main} leaves it out. ${otherwise}`
  }
  if (purpose === 'data') return `It looks like data, so use ${namedVolume(mount)}`
  if (purpose !== 'source')
    return `If the service only reads it, write ${readOnly}; otherwise use ${namedVolume(mount)}`
  if (!isBuiltFrom(mount.source ?? '', service))
    return `It looks like source code: write ${readOnly}, or COPY it in the service's Dockerfile and remove the line`
  return (
    'It looks like source code for development: let the Dockerfile COPY it, and remove the line or move it to ' +
    `${file.replace(/(\.ya?ml)?$/, '.override$1')}, which ${without(file)} leaves out. ` +
    `To send it as it is, write ${readOnly}`
  )
}

/** The files to deploy in place of an override file. The main file alone often lacks the image. */
function withProduction(override: string, folder: string): string {
  const siblings = PRODUCTION_NAMES.map(name => override.replace(OVERRIDE_FILE, `.${name}$1`))
  const production = siblings.filter(file => existsSync(join(folder, basename(file)))).slice(0, 1)
  return [override.replace(OVERRIDE_FILE, '$1'), ...production].join(' -f ')
}

/** Suggests a volume named after the source, so that services that share a folder get the same volume. */
function namedVolume({ source = '', target = '', relative }: MountModel): string {
  const stats = statSync(source, { throwIfNoEntry: false })
  const name = slug(relative?.path ?? '') || 'data'
  const entry = `and "${name}:" under the top-level "volumes"`
  return (stats === undefined ? isDataFile(source) : !stats.isDirectory())
    ? `a named volume, which starts empty: "${name}:/data/${name}", ${entry}. ` +
        `Then let the program keep ${posix.basename(target)} there`
    : `a named volume, which starts empty: "${name}:${target}", ${entry}`
}
