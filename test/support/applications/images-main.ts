/**
 * Prints the paths of the named images' archives, or of all, and makes those that are missing:
 * sudo node dist/test/support/applications/images-main.js postgres redis | xargs -n1 sudo shoal load -i
 */
import { IMAGE_CONFIGS, isImageName } from './image-configs.ts'
import { imageArchive } from './images.ts'

const all = Object.keys(IMAGE_CONFIGS)
for (const name of process.argv.length > 2 ? process.argv.slice(2) : all) {
  if (!isImageName(name)) throw new Error(`there is no image ${name}, only ${all.join(', ')}`)
  console.log(await imageArchive(name))
}
