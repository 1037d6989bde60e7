class AddColor < ActiveRecord::Migration[7.2]
  def change
    add_column :notes, :color, :string
  end
end
