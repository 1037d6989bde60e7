import { generateInImage } from './trial/application.ts'
import { testFramework } from './trial/trial.ts'

/** Propshaft is the default from Rails 8 on. Debian has no Turbo, and the stand-in has no gems for development. */
const FLAGS = `--asset-pipeline=propshaft --skip-hotwire --skip-test --skip-brakeman --skip-rubocop --skip-dev-gems \
  --skip-git --skip-bundle`
const ADD_GEMS = `sed -i '/"debug"/d; s/# gem "bcrypt"/gem "bcrypt"/' Gemfile && bundle install`
const INSTALL = 'bin/rails importmap:install active_storage:install'
/** The generator numbers its migration by the time, and the application's own come after it. */
const RENUMBER = 'mv db/migrate/* db/migrate/20240101000000_create_active_storage_tables.active_storage.rb'

testFramework({
  name: 'rails',
  generator: 'rails new',
  generate: async line =>
    generateInImage('ruby', [line.replace(' &&', ` ${FLAGS} &&`), ADD_GEMS, INSTALL, RENUMBER].join(' && ')),
  chart: 'app/javascript/chart.js',
  migratedNotes: `-U shop shop_production -tc 'select count(color) from notes'`,
})
