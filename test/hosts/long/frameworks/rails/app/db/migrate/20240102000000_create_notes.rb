class CreateNotes < ActiveRecord::Migration[7.2]
  def change
    create_table(:users) { |table| table.string :name, :password_digest }
    create_table(:notes) { |table| table.string :text }
  end
end
