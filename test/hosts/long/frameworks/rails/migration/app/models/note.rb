class Note < ApplicationRecord
  has_one_attached :file
  before_create { self.color = "red" }
end
