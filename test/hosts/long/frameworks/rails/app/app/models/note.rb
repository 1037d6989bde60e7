class Note < ApplicationRecord
  has_one_attached :file
end
